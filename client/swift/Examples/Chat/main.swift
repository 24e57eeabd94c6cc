import Campanile
import Foundation

let arguments = CommandLine.arguments
let environment = ProcessInfo.processInfo.environment
guard arguments.count == 5, let url = URL(string: arguments[1]), let token = environment["CAMPANILE_TOKEN"],
    let key = environment["CAMPANILE_STORE_KEY"].flatMap({ Data(base64Encoded: $0) })
else {
    print("usage: CAMPANILE_TOKEN=… CAMPANILE_STORE_KEY=… ChatExample URL USER PEER DIRECTORY")
    exit(2)
}
let peer = "u:\(arguments[3])"
let store = Store(file: URL(fileURLWithPath: "\(arguments[4])/chat.store"), key: key, destroyKey: {})
let chat = try await Chat(urls: [url], user: arguments[2], store: store, token: { [token] in token })
try await chat.connect(.token)
Task.detached { [chat] in
    for try await case .closed(_, let error?) in chat.connection { print(error.message) }
}
Task.detached { [chat, peer] in
    var shown = Set<String>()
    for try await list in chat.messages(in: peer) {
        for message in list.messages where shown.insert(message.id).inserted {
            FileHandle.standardOutput.write(Data("\(message.from): \(message.text)\n".utf8))
        }
    }
}
while let line = readLine() {
    if !line.isEmpty { try await chat.send(.text(line), to: peer) }
}
await chat.close()

import CCampanile
import Foundation

/// The functions of the C interface. They wait for the disk.
enum Library {
    private struct Reply<Value: Decodable>: Decodable {
        let value: Value

        init(from decoder: any Decoder) throws {
            if let error: ChatError = try decoder.container(keyedBy: FieldName.self).optional("error") { throw error }
            value = try Value(from: decoder)
        }
    }

    static func open(_ options: OpenOptions) throws -> UInt64 {
        struct Opened: Decodable { let handle: UInt64 }
        let opened: Opened = try take(campanile_open(encode(options)))
        return opened.handle
    }

    /// The inputs are encoded already, so that a bad one has failed alone.
    static func step(_ handle: UInt64, now: Int, inputs: [String], types: Step.Types) throws -> Step {
        let decoder = JSONDecoder()
        decoder.userInfo[Step.typesKey] = types
        let input = #"{"now":\#(now),"inputs":[\#(inputs.joined(separator: ","))]}"#
        return try take(campanile_step(handle, input), decoder: decoder)
    }

    static func close(_ handle: UInt64) {
        campanile_close(handle)
    }

    static func call<Value: Decodable>(_ call: Call) throws -> Value {
        try take(campanile_call(encode(call)))
    }

    static func encode(_ value: some Encodable) throws -> String {
        do {
            return try String(decoding: JSONEncoder().encode(value), as: UTF8.self)
        } catch EncodingError.invalidValue(_, let context) {
            throw ChatError("invalid_input", context.debugDescription)
        }
    }

    private static func take<Value: Decodable>(
        _ result: UnsafeMutablePointer<CChar>, decoder: JSONDecoder = JSONDecoder()
    ) throws -> Value {
        defer { campanile_free(result) }
        return try decoder.decode(Reply<Value>.self, from: Data(bytes: result, count: strlen(result))).value
    }
}

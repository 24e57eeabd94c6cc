/// The output of a step. Views are large, so each is decoded straight into the type that its receiver wants.
struct Step: Decodable {
    typealias Types = [Int: any (Decodable & Sendable).Type]
    static let typesKey = CodingUserInfoKey(rawValue: "types")!

    let effects: [Effect]
    let wakeAt: Int?

    enum Effect: Decodable {
        case answer(id: Int, Result<any Sendable, any Error>, kept: [KeptItems])
        case action(ShellEffect)
        case ignored

        init(from decoder: any Decoder) throws {
            let values = try decoder.container(keyedBy: FieldName.self)
            switch try values.required("type") as String {
            case "result", "view":
                let id: Int = try values.required("id")
                let type = (decoder.userInfo[Step.typesKey] as? Types)?[id]
                let kept: [KeptItems] = try values.optional("kept") ?? []
                let result = type.map { type in Result { try Self.read(type, from: values) } }
                self = result.map { .answer(id: id, $0, kept: kept) } ?? .ignored
            default:
                self = try .action(ShellEffect(from: decoder))
            }
        }

        private static func read<Value: Decodable & Sendable>(
            _ type: Value.Type, from values: KeyedDecodingContainer<FieldName>
        ) throws -> any Sendable {
            if let error: ChatError = try values.optional("error") { throw error }
            // This decoder reads a missing value as null, which an optional type accepts.
            return try Value(from: values.superDecoder(forKey: "value"))
        }
    }

    var destroysKey: Bool {
        effects.contains { if case .action(.destroyKey) = $0 { true } else { false } }
    }
}

/// A view that arrives without the items that its last value has already.
protocol ItemList: Sendable {
    associatedtype Item
    var items: [Item] { get set }
}

extension ConversationList: ItemList {}
extension MessageList: ItemList {}
extension ThreadList: ItemList {}

extension ItemList {
    func inserting(_ kept: [KeptItems], of last: (any ItemList)?) -> any ItemList {
        guard let last = last as? Self else { return self }
        var whole = self
        for run in kept { whole.items.insert(contentsOf: last.items[run.from..<run.from + run.count], at: run.at) }
        return whole
    }
}

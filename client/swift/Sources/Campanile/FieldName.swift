/// The coding key of all models. An enum of keys for each model would make apps larger.
struct FieldName: CodingKey, ExpressibleByStringLiteral {
    let stringValue: String
    var intValue: Int? { nil }

    init(stringLiteral: String) { stringValue = stringLiteral }
    init(stringValue: String) { self.stringValue = stringValue }
    init?(intValue: Int) { nil }
}

extension KeyedDecodingContainer<FieldName> {
    func required<Value: Decodable>(_ name: FieldName) throws -> Value {
        try decode(Value.self, forKey: name)
    }

    func optional<Value: Decodable>(_ name: FieldName) throws -> Value? {
        try decodeIfPresent(Value.self, forKey: name)
    }
}

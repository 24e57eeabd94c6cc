import XCTest

@testable import Campanile

final class ModelTests: XCTestCase {
    /// Also checks that the value is written as it was read.
    private func read<Value: Codable>(_ json: JSON) throws -> Value {
        let value = try JSONDecoder().decode(Value.self, from: JSONEncoder().encode(json))
        XCTAssertEqual(try JSONDecoder().decode(JSON.self, from: JSONEncoder().encode(value)), json)
        return value
    }

    func testValuesOfANewerNodeAreKept() throws {
        XCTAssertEqual(try read("guest"), Role(rawValue: "guest"))
        XCTAssertEqual(try read(["kind": "dice", "eyes": 6]), MessageBody.unrecognized(["kind": "dice", "eyes": 6]))
        XCTAssertEqual(try read(["colour": "red"]), GroupChange.unrecognized(["colour": "red"]))
    }

    func testEachFormOfAUnion() throws {
        XCTAssertEqual(try read(["mute_all": true]), GroupChange.muteAll(true))
        XCTAssertEqual(try read(["attribute": ["key": "a"]]), GroupChange.attribute(key: "a"))
        XCTAssertEqual(try read(["kind": "custom", "data": .null]), MessageBody.custom(data: .null))
        let poll = MessageBody.poll(.init(question: "Tea?", options: ["Yes"]))
        XCTAssertEqual(try read(["kind": "poll", "question": "Tea?", "options": ["Yes"]]), poll)
    }

    func testAFrameIsJoinedWhereverItWasCut() {
        let text = #"{"a":{"b":"}\"}\\"},"c":"{é"}"#
        for cut in text.indices {
            var frame = PartialFrame()
            XCTAssertFalse(frame.append(String(text[..<cut])))
            XCTAssertTrue(frame.append(String(text[cut...])))
            XCTAssertEqual(frame.text, text)
        }
    }

    func testADeviceTokenIsHexadecimal() {
        XCTAssertEqual(PushTarget.apns(deviceToken: Data([0, 10, 255]), keys: nil).token, "000aff")
    }
}

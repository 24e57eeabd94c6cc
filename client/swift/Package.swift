// swift-tools-version: 6.0
import Foundation
import PackageDescription

// client/phone/scripts/build writes it. Without it, the linker looks for libcampanile.
let framework = "CampanileLibrary.xcframework"
let isBuilt = FileManager.default.fileExists(atPath: "\(Context.packageDirectory)/\(framework)")
let binaries: [Target] = isBuilt ? [.binaryTarget(name: "CampanileLibrary", path: framework)] : []

let package = Package(
    name: "Campanile",
    platforms: [.iOS(.v15), .macOS(.v12)],
    products: [.library(name: "Campanile", targets: ["Campanile"])],
    targets: binaries + [
        .systemLibrary(name: "CCampanile"),
        .target(
            name: "Campanile", dependencies: ["CCampanile"] + binaries.map { .target(name: $0.name) },
            resources: [.copy("PrivacyInfo.xcprivacy")]),
        .executableTarget(name: "ChatExample", dependencies: ["Campanile"], path: "Examples/Chat"),
        .executableTarget(name: "Driver", dependencies: ["Campanile"], path: "Tests/Driver"),
        .testTarget(name: "CampanileTests", dependencies: ["Campanile"]),
    ]
)

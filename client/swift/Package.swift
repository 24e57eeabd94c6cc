// swift-tools-version: 6.0
import PackageDescription

let package = Package(
    name: "Campanile",
    platforms: [.iOS(.v15), .macOS(.v12)],
    products: [.library(name: "Campanile", targets: ["Campanile"])],
    targets: [
        .systemLibrary(name: "CCampanile"),
        .target(name: "Campanile", dependencies: ["CCampanile"]),
        .executableTarget(name: "ChatExample", dependencies: ["Campanile"], path: "Examples/Chat"),
        .executableTarget(name: "Driver", dependencies: ["Campanile"], path: "Tests/Driver"),
        .testTarget(name: "CampanileTests", dependencies: ["Campanile"]),
    ]
)

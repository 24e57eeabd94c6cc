import Foundation

/// Describes the app and the device for the service's audit log.
public protocol DeviceReporter: Sendable {
    /// Returns a device field such as `app_signature` or `model`, if the app knows it.
    /// Fields about the equipment are only asked for once the user has agreed.
    func value(for field: String) async -> String?
}

/// Reports the main bundle's id and version, and the system's version.
public struct BundleReporter: DeviceReporter {
    public init() {}

    public func value(for field: String) -> String? {
        switch field {
        case "app_package":
            return Bundle.main.bundleIdentifier
        case "app_version":
            return Bundle.main.infoDictionary?["CFBundleShortVersionString"] as? String
        case "os_version":
            let version = ProcessInfo.processInfo.operatingSystemVersion
            return "\(version.majorVersion).\(version.minorVersion).\(version.patchVersion)"
        default:
            return nil
        }
    }
}

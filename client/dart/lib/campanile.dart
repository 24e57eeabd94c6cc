/// Chat on a Campanile service. Begin with `ChatClient.open`.
library;

export 'src/client.dart';
export 'src/device.dart' show DeviceReporter;
export 'src/json.dart' show ChatModel;
export 'src/models.g.dart' hide joinItems, readView;
export 'src/push.dart';
export 'src/session.dart' show TokenRefusedException;
export 'src/store.dart';

//! Frames stay JSON, so that the fields and kinds of a newer node reach the app.

use serde_json::Value;

/// The largest integer that every reader of JSON keeps exactly. Sums of a few of them do not overflow.
pub(crate) const LARGEST: u64 = (1 << 53) - 1;

/// Reads the fields of an object. One that is missing, or of another type, is empty.
pub(crate) trait Fields {
    fn text(&self, name: &str) -> &str;
    fn owned(&self, name: &str) -> Option<String>;
    fn number(&self, name: &str) -> u64;
    fn flag(&self, name: &str) -> bool;
    fn list(&self, name: &str) -> &[Value];
    fn present(&self, name: &str) -> Option<&Value>;

    fn has(&self, name: &str) -> bool {
        self.present(name).is_some()
    }

    fn texts(&self, name: &str) -> Vec<String> {
        self.list(name).iter().filter_map(Value::as_str).map(str::to_owned).collect()
    }
}

impl Fields for Value {
    fn text(&self, name: &str) -> &str {
        self[name].as_str().unwrap_or_default()
    }

    fn owned(&self, name: &str) -> Option<String> {
        self[name].as_str().map(str::to_owned)
    }

    fn number(&self, name: &str) -> u64 {
        self[name].as_u64().unwrap_or_default().min(LARGEST)
    }

    fn flag(&self, name: &str) -> bool {
        self[name] == true
    }

    fn list(&self, name: &str) -> &[Value] {
        self[name].as_array().map_or(&[], Vec::as_slice)
    }

    fn present(&self, name: &str) -> Option<&Value> {
        self.get(name).filter(|value| !value.is_null())
    }
}

/// Removes the object's own fields that are null. Deeper ones may be an app's data.
pub(crate) fn compact(mut object: Value) -> Value {
    if let Some(fields) = object.as_object_mut() {
        fields.retain(|_, value| !value.is_null());
    }
    object
}

/// Returns the fields of both objects, without those that are null. The second one wins.
pub(crate) fn merged(mut object: Value, more: Value) -> Value {
    if let (Some(fields), Value::Object(more)) = (object.as_object_mut(), more) {
        fields.extend(more);
    }
    compact(object)
}

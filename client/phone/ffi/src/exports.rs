//! The functions of `include/campanile.h`. No other file uses `unsafe`.

#![expect(unsafe_code, reason = "callers pass pointers")]

use std::ffi::{CStr, CString, c_char, c_void};

use campanile_engine::ChatError;
use serde_json::json;

use crate::errors::{catching_panics, invalid_input};
use crate::{calls, handles, surrogates};

/// # Safety
///
/// `options` is null, or ends with a zero byte.
#[unsafe(no_mangle)]
pub(crate) unsafe extern "C" fn campanile_open(options: *const c_char) -> *mut c_char {
    let open = |options: &str| Ok(handles::open(options)?.to_string());
    // SAFETY: the caller promises the same.
    unsafe { answer(options, open) }
}

/// # Safety
///
/// `input` is null, or ends with a zero byte.
#[unsafe(no_mangle)]
pub(crate) unsafe extern "C" fn campanile_step(handle: u64, input: *const c_char) -> *mut c_char {
    let step = |input: &str| handles::with(handle, |client| client.step(input));
    // SAFETY: the caller promises the same.
    unsafe { answer(input, step) }
}

#[unsafe(no_mangle)]
pub(crate) extern "C" fn campanile_close(handle: u64) {
    // Each step has stored its changes, so a failure here loses nothing.
    let _ = std::panic::catch_unwind(|| handles::close(handle));
}

#[unsafe(no_mangle)]
pub(crate) extern "C" fn campanile_finalize(handle: *mut c_void) {
    campanile_close(handle.addr() as u64);
}

/// # Safety
///
/// `request` is null, or ends with a zero byte.
#[unsafe(no_mangle)]
pub(crate) unsafe extern "C" fn campanile_call(request: *const c_char) -> *mut c_char {
    // SAFETY: the caller promises the same.
    unsafe { answer(request, calls::call) }
}

/// # Safety
///
/// `result` is null, or an unchanged result of this library that has not been released.
#[unsafe(no_mangle)]
pub(crate) unsafe extern "C" fn campanile_free(result: *mut c_char) {
    if !result.is_null() {
        // SAFETY: `answer` has made it with `into_raw`.
        drop(unsafe { CString::from_raw(result) });
    }
}

/// # Safety
///
/// `argument` is null, or ends with a zero byte.
unsafe fn answer(argument: *const c_char, work: impl FnOnce(&str) -> Result<String, ChatError>) -> *mut c_char {
    let result = catching_panics(|| {
        if argument.is_null() {
            return Err(invalid_input("the argument is NULL"));
        }
        // SAFETY: it is not null, and the caller promises the rest.
        let text = unsafe { CStr::from_ptr(argument) }.to_str().map_err(invalid_input)?;
        work(&surrogates::replace_lone(text))
    });
    let json = result.unwrap_or_else(|error| json!({ "error": error }).to_string());
    // JSON has no zero byte.
    CString::new(json).unwrap_or_default().into_raw()
}

/// The functions as tests call them.
#[cfg(test)]
pub(crate) mod safe {
    use serde_json::Value;

    use super::*;

    fn pass(argument: impl ToString, function: impl FnOnce(*const c_char) -> *mut c_char) -> Value {
        let argument = CString::new(argument.to_string()).unwrap();
        let result = function(argument.as_ptr());
        let value = serde_json::from_slice(unsafe { CStr::from_ptr(result) }.to_bytes()).unwrap();
        unsafe { campanile_free(result) };
        value
    }

    pub(crate) fn open(options: impl ToString) -> Value {
        pass(options, |text| unsafe { campanile_open(text) })
    }

    pub(crate) fn step(handle: u64, input: impl ToString) -> Value {
        pass(input, |text| unsafe { campanile_step(handle, text) })
    }

    pub(crate) fn call(request: impl ToString) -> Value {
        pass(request, |text| unsafe { campanile_call(text) })
    }

    #[test]
    fn null_and_other_encodings_are_refused() {
        for argument in [std::ptr::null(), c"\xff".as_ptr()] {
            assert_eq!(pass("", |_| unsafe { campanile_open(argument) })["error"]["name"], "invalid_input");
        }
        unsafe { campanile_free(std::ptr::null_mut()) };
    }

    #[test]
    fn no_panic_reaches_the_caller() {
        let result = pass("{}", |text| unsafe { answer(text, |_| panic!("a planted bug")) });
        assert_eq!(result["error"]["name"], "panic");
        assert!(result["error"]["message"].as_str().unwrap().ends_with("a planted bug"));
    }
}

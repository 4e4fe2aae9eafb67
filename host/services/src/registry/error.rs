//! The error codes of the REST API.

use std::fmt;

pub const BAD_REQUEST: u32 = 400;
pub const NOT_FOUND: u32 = 404;
pub const METHOD_NOT_ALLOWED: u32 = 405;
pub const UNSUPPORTED_MEDIA_TYPE: u32 = 415;
pub const MISSING_BODY: u32 = 422;
pub const INTERNAL_ERROR: u32 = 500;
pub const SUBJECT_NOT_FOUND: u32 = 40401;
pub const VERSION_NOT_FOUND: u32 = 40402;
pub const SCHEMA_NOT_FOUND: u32 = 40403;
pub const SUBJECT_SOFT_DELETED: u32 = 40404;
pub const SUBJECT_NOT_SOFT_DELETED: u32 = 40405;
pub const VERSION_SOFT_DELETED: u32 = 40406;
pub const VERSION_NOT_SOFT_DELETED: u32 = 40407;
pub const COMPATIBILITY_NOT_CONFIGURED: u32 = 40408;
pub const MODE_NOT_CONFIGURED: u32 = 40409;
pub const INCOMPATIBLE_SCHEMA: u32 = 40901;
pub const INVALID_SCHEMA: u32 = 42201;
pub const INVALID_VERSION: u32 = 42202;
pub const INVALID_COMPATIBILITY_LEVEL: u32 = 42203;
pub const INVALID_MODE: u32 = 42204;
pub const OPERATION_NOT_PERMITTED: u32 = 42205;
pub const REFERENCE_EXISTS: u32 = 42206;
pub const INVALID_SUBJECT: u32 = 42208;
pub const SCHEMA_TOO_LARGE: u32 = 42209;
pub const CONTEXT_NOT_EMPTY: u32 = 42211;
const STORE_ERROR: u32 = 50001;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RegistryError {
    /// The `error_code`. Its first three digits are the HTTP status.
    pub code: u32,
    pub message: String,
}

impl RegistryError {
    /// A change could not be saved.
    pub fn store(why: &str) -> RegistryError {
        error(STORE_ERROR, why)
    }

    pub(super) fn status(&self) -> u16 {
        (if self.code < 1000 { self.code } else { self.code / 100 }) as u16
    }
}

impl fmt::Display for RegistryError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} (error {})", self.message, self.code)
    }
}

impl std::error::Error for RegistryError {}

pub fn error(code: u32, message: impl Into<String>) -> RegistryError {
    RegistryError { code, message: message.into() }
}

pub fn no_subject(subject: &str) -> RegistryError {
    error(SUBJECT_NOT_FOUND, format!("Subject '{subject}' not found."))
}

pub fn no_version(version: i32) -> RegistryError {
    error(VERSION_NOT_FOUND, format!("Version {version} not found."))
}

pub fn no_schema(id: impl fmt::Display) -> RegistryError {
    error(SCHEMA_NOT_FOUND, format!("Schema {id} not found"))
}

pub fn invalid_schema(why: impl fmt::Display) -> RegistryError {
    error(INVALID_SCHEMA, format!("Invalid schema: {why}"))
}

pub fn invalid_body(why: impl fmt::Display) -> RegistryError {
    error(BAD_REQUEST, format!("Invalid request body: {why}"))
}

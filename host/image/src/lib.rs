//! Container images without Docker: finds them, and unpacks each once.

package home

// gone always returns false, so that takeLock doesn't wait. On Windows, locks end with their
// process.
func gone(int) bool { return false }

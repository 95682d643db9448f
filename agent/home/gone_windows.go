package home

// gone returns false, so that takeLock does not wait: locks end with their process here.
func gone(int) bool { return false }

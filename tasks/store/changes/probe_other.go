//go:build !linux && !darwin

package changes

// TimesShowWrites reports false, because a write through a memory map may leave all times as they are.
func TimesShowWrites(string) bool { return false }

package helper

// withholdFiles does nothing, since child processes inherit only files that are passed on explicitly.
func withholdFiles() {}

package cmdutil

// hangsUp returns false, because a closed console causes SIGTERM instead.
func hangsUp() bool { return false }

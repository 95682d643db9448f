package suite

import "os"

// settings are the variables with which a developer who uses scagent may have set up their shell.
var settings = []string{
	"SCAGENT_ADDR", "SCAGENT_CLUSTER", "SCAGENT_LOG_LEVEL", "SCAGENT_OPEN", "SCAGENT_SECRET_FILE", "SCAGENT_TOKEN_FILE",
	"VIRTUAL_ENV", "CONDA_PREFIX",
}

// cleanMark is set once the settings are gone, so that a test can pass its own to a child process.
const cleanMark = "TESTS_IGNORE_SETTINGS"

// IgnoreSettings removes the developer's own settings from the environment. Call it in TestMain, or use Run.
func IgnoreSettings() {
	if os.Getenv(cleanMark) != "" {
		return
	}

	os.Setenv(cleanMark, "1")
	for _, name := range settings {
		os.Unsetenv(name)
	}
}

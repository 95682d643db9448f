package delivery

import (
	"time"
)

// setLinkTime does nothing on Windows, so links that came from a task aren't marked there.
func setLinkTime(string, time.Time) {}

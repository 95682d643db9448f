package delivery

import (
	"time"
)

// setLinkTime does nothing, so returned links have no mark on Windows.
func setLinkTime(string, time.Time) {}

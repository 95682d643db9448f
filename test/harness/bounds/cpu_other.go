//go:build !unix

package bounds

import "time"

// cpu returns 0, because the processor time is unknown on this system. Only MaxTime applies.
func cpu() time.Duration { return 0 }

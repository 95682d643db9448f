package wake

import (
	"context"
	"time"
)

// Until calls holds at each interval until it returns true. It returns false if limit passes or ctx
// ends first. Use it for conditions that no Signal announces.
func Until(ctx context.Context, interval, limit time.Duration, holds func() bool) bool {
	end := time.Now().Add(limit)
	for !holds() {
		if !time.Now().Before(end) {
			return false
		}
		if !Wait(ctx, time.After(interval)) {
			return false
		}
	}
	return true
}

package wake

import (
	"context"
	"time"
)

// Until polls a condition that no Signal announces. It returns false if the limit passes or ctx ends before that holds.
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

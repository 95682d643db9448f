package wake

import (
	"context"
	"time"
)

// Until polls a condition that no Signal announces. It returns false if the limit passes or ctx ends before that holds.
func Until(ctx context.Context, interval, limit time.Duration, holds func() bool) bool {
	for end := time.Now().Add(limit); !holds(); {
		if !time.Now().Before(end) || !Wait(ctx, time.After(interval)) {
			return false
		}
	}
	return true
}

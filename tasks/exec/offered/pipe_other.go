//go:build !unix

package offered

import "os"

const canWatchPipes = false

func unreadBytes(*os.File) int64 { return 0 }

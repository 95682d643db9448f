package guest

import (
	"bytes"
	"context"
	"os/exec"
)

func onBattery() bool {
	ctx, cancel := context.WithTimeout(context.Background(), Interval)
	defer cancel()

	out, _ := exec.CommandContext(ctx, "/usr/bin/pmset", "-g", "ps").Output() // an error: the source is not known
	return bytes.Contains(out, []byte("'Battery Power'"))
}

package guest

import (
	"bytes"
	"context"
	"os/exec"
)

func onBattery() bool {
	ctx, cancel := context.WithTimeout(context.Background(), Interval)
	defer cancel()

	out, _ := exec.CommandContext(ctx, "/usr/bin/pmset", "-g", "ps").Output() // on an error, assume mains power
	return bytes.Contains(out, []byte("'Battery Power'"))
}

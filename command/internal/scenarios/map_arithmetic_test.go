//go:build integration

package scenarios

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
)

func TestInputInArithmeticGetsWarning(t *testing.T) {
	for line, want := range map[string]string{
		`echo $(({} + 1))`:             "a placeholder in arithmetic",
		`echo "$(((1 + 2) * {}))"`:     "a placeholder in arithmetic",
		`echo $(($(wc -l <{}) + 1))`:   "",
		`echo $(({#} * (1 + 2))) {}`:   "",
		"echo $((1 << 2))\necho {}":    "",
		`echo "$((1 + 2)) and {} too"`: "",
	} {
		t.Run(line, func(t *testing.T) {
			_, said := cmdtest.DryRunOf(t, strings.NewReader("1\n"), "-shell", line)
			cmdtest.WantMessage(t, said, want)
		})
	}
}

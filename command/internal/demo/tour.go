package demo

import (
	"context"
	"fmt"
)

// section is a heading of the tour and the checks that are shown under it.
type section struct {
	heading string
	checks  []check
}

// tour returns the sections that come before the failover. The whole demo has to fit in 65 lines of
// fewer than 100 columns, so most new checks belong in hiddenChecks.
func tour(goos string) []section {
	pick := chooser(goos)
	host := pick("$SCAGENT_NODE", "%SCAGENT_NODE%")
	result := pick("sorted.txt", "copy.txt")

	return []section{
		{"List the hosts in the pool", []check{
			newCheck("list the hosts", command{
				line: `scagent members`,
				want: `(?s)NAME.*master.*tracker.*w1.*w2.*w3.*`,
			}),
		}},
		{"Run a command on one worker, on all workers, or on those that match a query", []check{
			newCheck("run a command on one worker", command{
				line: `scagent submit -shell 'echo hello from ` + host + `'`,
				want: `hello from w[123]`,
			}),
			newCheck("run a command on all workers", command{
				line: `scagent submit -all -shell 'echo this is ` + host + `'`,
				want: `w1: this is w1\nw2: this is w2\nw3: this is w3`,
			}),
			newCheck("select workers with a query", command{
				line: `scagent submit -where 'data.disk == "ssd" and facts.cpus >= 1' ` +
					pick(`-- echo I have an SSD`, `-shell 'echo I have an SSD'`),
				want: `w1: I have an SSD\nw2: I have an SSD`,
			}),
		}},
		{"Spread a list of inputs over the workers", []check{
			newCheck("run a command for each input", command{
				line: `scagent map -k -shell 'echo {} went to ` + host + `' ::: red green blue`,
				want: `blue went to w[123]\ngreen went to w[123]\nred went to w[123]`,
			}),
		}},
		{"Run a command in a copy of the current directory, and get the changed files back", []check{
			newCheck("run a command in a project",
				command{dir: "fruit", line: pick(`ls`, `dir /b`), want: `fruit\.txt`},
				command{dir: "fruit", line: `scagent submit -project ` +
					pick(`sort -o sorted.txt fruit.txt`, `-shell 'copy fruit.txt copy.txt >nul'`)},
				command{dir: "fruit", line: pick(`cat `, `type `) + result, want: `apple\nbanana\ncherry`},
			),
		}},
	}
}

// printNextSteps ends the tour. It doesn't suggest -keep to a user who has already given it.
func (d *demo) printNextSteps(keeping bool) {
	d.heading(context.Background(), "Next steps")
	d.say("  scagent agent            start a real pool, and see how to add other machines to it")
	if !keeping {
		d.say("  scagent demo -keep       keep the demo's pool running, and try your own commands")
	}
	d.say("  docs/getting-started.md  read how to install scagent, add hosts and run your own jobs")
}

// heading starts a section, unless the demo has been stopped.
func (d *demo) heading(ctx context.Context, text string) {
	switch {
	case ctx.Err() != nil:
	case d.env.Color():
		d.say("\n\x1b[1m# %s\x1b[0m", text)
	default:
		d.say("\n# %s", text)
	}
}

// say prints a line of the demo's own text.
func (d *demo) say(format string, a ...any) { fmt.Fprintf(d.env.Stdout, format+"\n", a...) }

package install

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/scagent/scagent/command/internal/lists"
)

// kind is a platform: the operating system and processor that a host has, or that a binary needs.
type kind struct {
	os, arch string // GOOS and GOARCH
	level    int    // the number in GOARM or GOAMD64; 0 if unknown or not applicable
}

// String returns a name such as linux/armv6 or linux/amd64v3. It omits the level that every amd64 has.
func (k kind) String() string {
	if k.level <= 1 {
		return k.os + "/" + k.arch
	}
	return fmt.Sprintf("%s/%sv%d", k.os, k.arch, k.level)
}

// runs reports whether a host of kind k can run a binary built for program. If the host's level is
// unknown, any level is accepted.
func (k kind) runs(program kind) bool {
	isSamePlatform := k.os == program.os && k.arch == program.arch
	return isSamePlatform && (k.level == 0 || k.level >= program.level)
}

// prefers reports whether program a suits a host of this kind better than program b. The host can run both.
func (k kind) prefers(a, b kind) bool {
	if k.level == 0 {
		return a.level < b.level // the lowest level is the safest
	}
	return a.level > b.level
}

// buildVariables returns the environment variables that make "go build" produce a binary for k.
func (k kind) buildVariables() string {
	variables := "CGO_ENABLED=0 GOOS=" + k.os + " GOARCH=" + k.arch
	if k.arch == "arm" && k.level > 0 {
		variables += " GOARM=" + strconv.Itoa(k.level)
	}
	return variables
}

// kindOfBuild returns the kind of a program with these build settings.
func kindOfBuild(settings map[string]string) kind {
	k := kind{os: settings["GOOS"], arch: settings["GOARCH"]}

	var level string
	switch k.arch {
	case "arm":
		level, _, _ = strings.Cut(settings["GOARM"], ",") // such as 7,softfloat
	case "amd64":
		level = strings.TrimPrefix(settings["GOAMD64"], "v")
	}

	k.level, _ = strconv.Atoi(level) // 0 without a level
	return k
}

// machines maps processor names from uname -m to Go's names, where the two differ.
var machines = map[string]kind{
	"x86_64":      {arch: "amd64"},
	"i386":        {arch: "386"},
	"i686":        {arch: "386"},
	"aarch64":     {arch: "arm64"},
	"armv5tel":    {arch: "arm", level: 5},
	"armv5tejl":   {arch: "arm", level: 5},
	"armv6l":      {arch: "arm", level: 6},
	"armv7l":      {arch: "arm", level: 7},
	"armv8l":      {arch: "arm", level: 7},
	"loongarch64": {arch: "loong64"},
}

// kindOfHost returns the kind of a host from the output of uname -sm and the flags of /proc/cpuinfo.
func kindOfHost(uname, cpuFlags string) kind {
	system, machine, _ := strings.Cut(strings.ToLower(strings.TrimSpace(uname)), " ")

	k := machines[machine]
	k.os = system
	k.arch = cmp.Or(k.arch, machine)
	if k.arch == "amd64" {
		k.level = amd64Level(strings.Fields(cpuFlags))
	}
	return k
}

// amd64Features lists the CPU flags that amd64 levels 2, 3 and 4 each add, by their names in Linux.
var amd64Features = [][]string{
	{"cx16", "lahf_lm", "pni", "popcnt", "sse4_1", "sse4_2", "ssse3"},
	{"abm", "avx", "avx2", "bmi1", "bmi2", "f16c", "fma", "movbe", "xsave"},
	{"avx512bw", "avx512cd", "avx512dq", "avx512f", "avx512vl"},
}

// amd64Level returns the highest GOAMD64 level that a processor with these flags supports, or 0 if
// flags is empty.
func amd64Level(flags []string) int {
	if len(flags) == 0 {
		return 0
	}

	isMissing := func(feature string) bool { return !slices.Contains(flags, feature) }
	level := 1
	for _, features := range amd64Features {
		if slices.ContainsFunc(features, isMissing) {
			break
		}
		level++
	}
	return level
}

// chooseProgram returns the binary that suits a host best, or the first of several equally good
// ones. The running binary, which is last in the list, is never preferred to one given with
// -binary.
func chooseProgram(programs []*program, host kind) (*program, error) {
	var best *program
	for _, p := range programs {
		if !host.runs(p.kind) {
			continue
		}
		if best == nil || !p.isRunning && host.prefers(p.kind, best.kind) {
			best = p
		}
	}
	if best != nil {
		return best, nil
	}

	kinds := lists.Map(programs, func(p *program) string { return p.kind.String() })
	slices.Sort(kinds)
	file := "scagent-" + strings.ReplaceAll(host.String(), "/", "-")
	return nil, fmt.Errorf("the host needs a binary for %s, but you only have %s; hint: add -binary DIR, where DIR contains the release archives"+
		"; hint: or build one in scagent's source directory with: %s go build -o %s .; hint: then add -binary %s",
		host, strings.Join(slices.Compact(kinds), " and "), host.buildVariables(), file, file)
}

// describeChoice returns a shell comment for the output of -dry-run that lists the binaries, or ""
// if there is only one.
func describeChoice(programs []*program) string {
	if len(programs) == 1 {
		return ""
	}

	text := "# These commands upload the first binary below. Without -dry-run, each host gets the one for its platform.\n"
	for _, p := range programs {
		text += fmt.Sprintf("#   %-15s %q\n", p.kind, p.path)
	}
	return text
}

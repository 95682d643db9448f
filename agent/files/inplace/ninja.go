package inplace

import (
	"bufio"
	"os"
	"path"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/files/projectdir"
)

// ninjaLogName is the file in which Ninja records when it built each output. After a header, each
// line has five fields, separated by tabs: start, end, time in Unix nanoseconds, output and hash.
const ninjaLogName = ".ninja_log"

// maxClockLead is the most by which a worker's clock is taken to be ahead. A later time in a log
// was copied from a file that someone dated into the future.
const maxClockLead = time.Hour

// ninjaBuilds is what the Ninja logs of a project say.
type ninjaBuilds struct {
	outputs map[string]bool // by their names in the project
	last    time.Time       // the time of the last build step or of the last arrival, whichever is later
}

// readNinjaLogs reads the named logs of the project.
func (d *Directory) readNinjaLogs(names []string) (*ninjaBuilds, error) {
	builds := &ninjaBuilds{outputs: map[string]bool{}, last: d.lastArrival}
	for _, name := range names {
		if err := d.readNinjaLog(name, builds); err != nil {
			return nil, err
		}
	}
	return builds, nil
}

func (d *Directory) readNinjaLog(name string, builds *ninjaBuilds) error {
	log, err := os.Open(filepath.Join(d.top, name))
	if err != nil {
		return err
	}
	defer log.Close()

	dirs := d.ninjaDirs(name)
	lines := bufio.NewScanner(log)
	for lines.Scan() {
		fields := strings.Split(lines.Text(), "\t")
		if len(fields) != 5 {
			continue
		}

		nanoseconds, _ := strconv.ParseInt(fields[2], 10, 64) // 0 is too old to matter
		if built := time.Unix(0, nanoseconds); built.After(builds.last) && built.Sub(d.lastArrival) <= maxClockLead {
			builds.last = built
		}

		output := fields[3]
		if !filepath.IsAbs(output) {
			for _, dir := range dirs {
				builds.outputs[path.Join(dir, output)] = true
			}
		} else if name, isInside := projectdir.NameOf(d.project, output); isInside {
			builds.outputs[name] = true
		}
	}
	return lines.Err()
}

// ninjaDirs returns the directories in which Ninja may have run when it wrote a log. That is usually
// the log's own, but the variable builddir puts the log below the directory of build.ninja.
func (d *Directory) ninjaDirs(log string) (dirs []string) {
	for dir := path.Dir(log); ; dir = path.Dir(dir) {
		dirs = append(dirs, dir)
		if dir == "." || exists(filepath.Join(d.top, dir, "build.ninja")) {
			return dirs
		}
	}
}

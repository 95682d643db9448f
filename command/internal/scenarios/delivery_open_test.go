//go:build integration && linux

package scenarios

import (
	"os"
	"testing"
)

// holdOpen opens a file of the project until the test ends.
func (p *projectPool) holdOpen(name string, flags int) *os.File {
	f, err := os.OpenFile(name, flags, 0)
	p.must(err)
	p.t.Cleanup(func() { f.Close() })
	return f
}

const forAppending = os.O_WRONLY | os.O_APPEND

func TestOpenFileIsNotRemoved(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.edit("write,d/wal,1 write,d/other,2")
		wal := p.holdOpen("d/wal", os.O_RDWR)
		p.meanwhile = func() { wal.WriteString("grown") }

		p.says(0, "submit -q -project edit rm,d pause", `is writing to them: "d/wal"`)
		p.wantFiles("d/wal=grown")
	})
}

func TestOpenLogGetsEachAdditionOnce(t *testing.T) {
	for _, flags := range []string{"-project", "-in log -out log"} {
		for steps := range 4 {
			inProjectPool(t, func(t *testing.T, p *projectPool) {
				p.edit("write,log,a")
				log := p.holdOpen("log", forAppending)
				p.meanwhile = func() { log.WriteString("b") }
				p.runDetached(flags, "append,log,T pause")

				p.runUntilStep(steps, "attach last")
				p.run(0, "attach last")
				log.WriteString("c")
				log.Close()

				p.run(0, "attach last")
				p.wantFiles("log=abTc")
			})
		}
	}
}

func TestOpenLogGetsTheAdditionsOfAllTasks(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.edit("write,log,a")
		p.holdOpen("log", forAppending)

		p.saysNothing("map -q -project edit append,log,T mkdir,{} rm,{} ::: x y z")
		p.wantFiles("log=aTTT")
	})
}

func TestRewrittenLogIsNotMerged(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.edit("write,log,old")
		p.holdOpen("log", forAppending)

		p.says(125, "submit -project edit write,log,newer", "is open in another program")
		p.wantFiles("CONFLICT/log=newer log=old")
	})
}

func TestOpenFileThatWasNotSentStays(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.edit("write,log,old")
		p.holdOpen("log", forAppending)
		p.edit("")

		p.says(0, "submit -q -project -exclude log edit write,log,T", `"log" is open in another program`)
		p.wantFiles("CONFLICT/log=T log=old")
	})
}

func TestWritesToReplacedOutputAreSaved(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.edit("write,notes,a")
		notes := p.holdOpen("notes", forAppending)

		p.says(0, "submit -q -in notes -out notes edit write,notes,its", "it's now writing to the old versions")
		notes.WriteString("b")
		p.wantFiles("notes=its")
		p.wantSaved("ab")
	})
}

func TestTasksThatShareFileAreToldTheCure(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.edit("write,log,a")

		p.says(125, "map -q -project edit append,log,{} ::: x y", "give each task its own file")
	})
}

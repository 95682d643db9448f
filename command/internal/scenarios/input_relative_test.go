//go:build integration

package scenarios

import (
	"os"
	"testing"
)

func TestRelativeKeepsPathsOfInputs(t *testing.T) {
	asRetryUser(t, func(u *retryUser) {
		u.makeEmpty("a/f a/d/g b/f")
		for _, c := range []struct{ flags, files string }{
			{"-in a/f -in ./b/f", "a/f b/f"},
			{"-in a/f -in b/../a/f", "a/f"},
			{"-in a/d/", "a/d/g"},
			{"-in a/d/*", "a/d/g"},
			{"-in */f", "a/f b/f"},
			{"-in a/f:x", "x"},
			{"-in a/d/g -in a/d -in a", "a/d/g a/f"},
			{"-in . -in a/f", "a/d/g a/f b/f"},
			{"-in a -in a/f -exclude f", "a/d/g a/f"},
		} {
			u.wantSent("submit "+c.flags+" -relative ok", c.files, "")
			u.wantSent("map "+c.flags+" -relative ok ::: 1", c.files, "")
		}

		u.wantSent("map -relative -in a -in {} ok ::: a/f", "a/d/g a/f", "")
		u.wantSent("map -relative -in */f -in {} ok ::: a/f", "a/f b/f", "")
	})
}

func TestRelativeRejectsInputsWithoutPlace(t *testing.T) {
	asRetryUser(t, func(u *retryUser) {
		u.makeEmpty("f g")
		here, _ := os.Getwd()
		for _, file := range []string{"..", "../f", "../*", here + "/f"} {
			u.run(125, "submit -relative -in %s ok", file)
			u.wantMessage("-relative needs a relative path")
		}
		u.wantSent("submit -relative -in "+here+"/f:x ok", "x", "")

		u.run(125, "submit -relative -in . -in missing ok")
		u.run(125, "submit -relative -in f -in g:f ok")
		u.wantMessage("would both be uploaded as f")
	})
}

func TestRelativeSendsDirectoriesOfOutputs(t *testing.T) {
	asRetryUser(t, func(u *retryUser) {
		u.makeEmpty("a/d/f b/f")
		for _, c := range []struct{ line, inputs string }{
			{"submit -out o/x ok", ""},
			{"submit -relative -out x -out o/p/x -out o/p/y -out q/*/x -out-always log/x ok", "log o/p q"},
			{"submit -relative -in a -out-dir r -out a/d/x -out a/e/x ok", "a/d/f a/e"},
			{`submit -relative -out o/a\[1]/f ok`, "o/a[1]"},
			{"map -relative -out o/{}/x ok ::: 1", "o/1"},
			{"map -relative -in b -in {} -out p/{/} -out log/x ok ::: a/d", "a/d/f b/f log p"},
		} {
			u.wantText("the inputs of "+c.line, filesIn(u.run(0, "%s", c.line)), c.inputs)
		}
	})
}

func TestRetryInheritsRelative(t *testing.T) {
	asRetryUser(t, func(u *retryUser) {
		u.makeEmpty("a/f b/f c/g")
		id := u.failedJob(3, "submit -detach -on w1 -relative -in a/f -in b/f -in c/g:g -out o/x fail")

		u.write("a/f", "1")
		u.write("b/f", "2")
		u.write("c/g", "3")
		u.wantText("the retry", u.run(0, "retry -wait -in a/f -in b/f %s -- ok", id), "w1 a/f=1 b/f=2 g= o=")
		u.wantMessage("-in c/g:g")
	})
}

func TestRetryRejectsRepeatedNameAsUsage(t *testing.T) {
	asRetryUser(t, func(u *retryUser) {
		u.makeEmpty("a/f b/f")
		id := u.failedJob(3, "submit -detach -on w1 -in a/f fail")

		for _, command := range []string{"retry", "retry -wait"} {
			u.run(2, "%s -in a/f -in b/f %s", command, id)
			u.wantMessage(`two files would be uploaded as "f"`)
		}
	})
}

// link makes a symbolic link.
func (u *retryUser) link(target, name string) {
	u.t.Helper()
	if err := os.Symlink(target, name); err != nil {
		u.t.Fatal(err)
	}
}

func TestNamedLinkInSentDirectoryTravelsAsItsTarget(t *testing.T) {
	asRetryUser(t, func(u *retryUser) {
		u.makeEmpty("a/f")
		u.write("top", "1")
		u.link("../top", "a/l")

		for _, flags := range []string{"-relative -in a -in a/l", "-relative -in a/l:a/l -in a", "-in a -in a/l:a/l"} {
			u.wantText(flags, u.run(0, "submit -on w1 %s ok", flags), "w1 a/f= a/l=1")
		}
	})
}

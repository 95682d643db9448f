package submit

import (
	"reflect"
	"strings"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks"
)

func TestInvalidEnvironmentFlagsShowNoSecret(t *testing.T) {
	t.Setenv("TOKEN", "s3cret")

	for line, want := range map[string]string{
		"-secret-env s3cret x":               "isn't set",
		"-secret-env TOKEN=s3cret x":         "pass only its name",
		"-secret-env TOKEN -env TOKEN x":     "both set TOKEN",
		"-secret-env TOKEN -func f":          "can't be used with",
		"-entrypoint x":                      "needs -image",
		"-image i -entrypoint -git a/b x":    "can't be used with",
		"-mount /a x":                        "needs -image",
		"-image i -mount a":                  "absolute path on the worker",
		"-image i -mount /a:b":               "absolute path in the image",
		"-image i -mount /a:/b:rw":           "always read-only",
		"-image i -mount /a:/b/../proc/1":    "would hide",
		"-image i -mount /a -mount /b:/a/":   "two mounts",
		"-setup-timeout 1m x":                "needs -setup",
		"-setup make -setup-copy -image i x": "can't be used with",
	} {
		_, err := cmdtest.Parsed(Flags, strings.Fields(line))
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "s3cret") {
			t.Errorf("submit %s: %v; want %q, and no secret", line, err, want)
		}
	}
}

func TestImageWithoutCommandImpliesEntrypoint(t *testing.T) {
	for rest, want := range map[string]bool{"": true, "-entrypoint x": true, "x": false, "-shell x": false} {
		o, err := cmdtest.Parsed(Flags, strings.Fields("-image app -mount /a:/b "+rest))
		if err != nil {
			t.Fatal(err)
		}

		shared, err := o.SharedPart(nil)
		if err != nil {
			t.Fatal(err)
		}

		task := shared.Task
		if task.Entrypoint != want || !reflect.DeepEqual(task.Mounts, []tasks.Mount{{Dir: "/a", Path: "/b"}}) {
			t.Errorf("with %q, Entrypoint is %t and Mounts are %v; want %t and one mount", rest, task.Entrypoint, task.Mounts, want)
		}
	}
}

func TestSecretOfTaskFileStaysSecret(t *testing.T) {
	o, err := cmdtest.Parsed(Flags, strings.Fields("-env TOKEN=new -task job.json"))
	if err != nil {
		t.Fatal(err)
	}

	task := tasks.Task{SecretEnv: map[string]string{"TOKEN": "old"}}
	shared, err := o.SharedWith(task, nil)
	if err != nil {
		t.Fatal(err)
	}
	task = shared.Task

	if task.SecretEnv["TOKEN"] != "new" || len(task.Env) > 0 {
		t.Errorf("Env = %v, SecretEnv = %v; want only the new secret", task.Env, task.SecretEnv)
	}
}

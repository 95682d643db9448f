//go:build integration && !unix

package scenarios

import "testing"

func asNobody(t *testing.T, _ string) bool {
	t.Skip("this system has no user nobody")
	return false
}

//go:build integration && unix

package crossing

import (
	"testing"

	"github.com/scagent/scagent/test/harness/suite"
)

func TestMain(m *testing.M) { suite.RunInMemory(m) }

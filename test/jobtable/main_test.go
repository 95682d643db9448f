//go:build integration

package jobtable

import (
	"testing"

	"github.com/scagent/scagent/test/harness/suite"
)

func TestMain(m *testing.M) { suite.RunInMemory(m) }

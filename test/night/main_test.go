//go:build integration

package night

import (
	"testing"

	"github.com/scagent/scagent/test/harness/suite"
)

func TestMain(m *testing.M) { suite.RunInMemory(m) }

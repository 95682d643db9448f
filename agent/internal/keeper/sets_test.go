package keeper

import (
	"errors"
	"testing"
)

func TestAdviceForTwoSetsOffersToEndEither(t *testing.T) {
	v := view{sets: []keeperSet{
		{pool: "a", names: []string{"k4"}, runs: true},
		{pool: "b", names: []string{"k1", "k2", "k3"}, runs: true},
	}}
	wantError(t, errors.New(v.setsProblem()), "on k4 (first set)", "or k1 (last set)", "keep -none")
}

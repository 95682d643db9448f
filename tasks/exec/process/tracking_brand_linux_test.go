package process

import (
	"math"
	"strconv"
	"testing"
)

func TestBrandsAreUnique(t *testing.T) {
	for name, brood := range map[string]brand{"limits": {limit: broodBrand("/a").limit}, "groups": {group: broodBrand("/a").group}} {
		first, second := brood.of(1), brood.of(2)
		if first == second || first == brood || first == (brand{}) {
			t.Errorf("%s: the brands are %+v and %+v; want two different ones", name, first, second)
		}
		if last := brood.of(taskBits); last.limit&^taskBits != brood.limit || last.group&^taskBits != brood.group {
			t.Errorf("%s: the last brand is %+v; want one of the brood %+v", name, last, brood)
		}
		if none, more := brood.of(0), brood.of(taskBits+1); none != (brand{}) || more != (brand{}) {
			t.Errorf("%s: without a number that fits the brands are %+v and %+v; want none", name, none, more)
		}
	}
	one, other := broodBrand("/a"), broodBrand("/b")
	if one.limit == other.limit || one.group == other.group || one.limit&taskBits != 0 || one.limit>>63 != 0 || one.group>>31 != 1 {
		t.Errorf("the broods have the brands %x and %x", one, other)
	}
}

func TestBrandsFitKernelWith32Bits(t *testing.T) {
	for i := range 100_000 { // enough for the highest brood to occur
		brood := broodBrandFor(strconv.Itoa(i), 32)
		if last := brood.of(taskBits).limit; !isBrand(brood.limit) || last >= math.MaxUint32 {
			t.Fatalf("the brands are %#x to %#x; want brands below the value for unlimited", brood.limit, last)
		}
	}
}

func TestGroupTableReusesNumbers(t *testing.T) {
	n := Nets{brood: Brood{Dir: t.TempDir()}}
	n.startReaper()
	if err := n.openGroups(); err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	first, second := n.groups.acquire(), n.groups.acquire()
	n.groups.release(first)
	if again, next := n.groups.acquire(), n.groups.acquire(); first != 1 || second != 2 || again != 1 || next != 3 {
		t.Errorf("the numbers are %d, %d, and after a release %d, %d; want 1, 2, 1, 3", first, second, again, next)
	}
}

"""The links between the lab's sites do what the tests of sites rely on."""

import pytest
from Lab import expect
from Lab.links import PINGS, Network, pings_arriving, round_trips_ms

pytestmark = pytest.mark.sites


def test_links_delay_lose_and_cut(lab):
    with Network(lab, ["east", "west", "third"]) as network:
        east, _, west, third = (network.machine(f"node{n}", site) for n, site in enumerate(["east", "east", "west", "third"], 1))
        network.shape(30)
        for source, target in ((east, west), (west, east)):
            with network.cut(source.site, target.site, both_ways=False):
                arriving = pings_arriving(source, target), pings_arriving(target, source)
                expect(arriving == (0, PINGS), f"the cut from {source.site} passes {arriving} pings there and back")
        with network.cut("east", "west"):
            expect(pings_arriving(east, west) == pings_arriving(west, east) == 0, "the cut passes pings")
            expect(pings_arriving(east, third) == pings_arriving(west, third) == PINGS, "another link was cut")
        network.power_off("east")
        network.power_on("east")
        network.expect_round_trip(30)
        network.shape(100, loss_percent=5)
        lost = 1000 - len(round_trips_ms(east, west, count=1000))
        # 97.5 are expected, with a standard deviation of 9.4.
        expect(55 <= lost <= 140, f"{lost} of 1000 round trips are lost, at 5 % in each direction")

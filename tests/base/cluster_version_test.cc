#include "base/world/cluster_version.h"

#include <catch2/catch.hpp>

namespace chainring {

TEST_CASE("ClusterVersion: only a trusted peer raises it", "[version-spreads]") {
  ClusterVersion version({"new", 41, {}}, 40);
  version.meet({41, 41}, false);
  CHECK(version.accept_frame(41, false));
  CHECK(version.is_behind());
  CHECK(version.accept_frame(41, true));
  CHECK(version.accept_frame(40, true));  // a frame that was in flight
  CHECK(version.current() == 41);
  CHECK_FALSE(version.accept_frame(39, true));
  CHECK_FALSE(version.accept_frame(42, true));
}

TEST_CASE("ClusterVersion: a process that has just started follows its peers and claims nothing", "[cluster-version]") {
  ClusterVersion version({"middle", 41, {}});
  CHECK(version.current() == 40);
  version.meet({42, 0}, false);
  version.meet({41, 0}, false);
  CHECK(version.current() == 41);  // the first peer does not speak 40
  CHECK(version.offer().cluster == 0);
  version.meet({40, 40}, false);
  CHECK(version.current() == 40);
}

TEST_CASE("ClusterVersion: a refusal says whether the program is too old or too new", "[misfit-refuses]") {
  const ClusterVersion version({"1.2.0", 41, {}});
  CHECK(
      version.check(42).message().starts_with("the cluster has wire version 42, but release 1.2.0 speaks at most 41"));
  CHECK(
      version.check(39).message().starts_with("the cluster has wire version 39, but release 1.2.0 speaks at least 40"));
}

}  // namespace chainring

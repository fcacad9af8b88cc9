// Geospatial commands, which work on sorted sets. protocol/command/command.h explains the fields.
COMMAND(geoadd, "geoadd", "key [NX | XX] [CH] longitude latitude member [longitude latitude member ...]", -5,
  kWrite | kDenyOom | kLongRunning, Routing::slot, .first_key = 1, .last_key = 1, .step = 1, .group = Group::geo,
  .since = "3.2.0", .complexity = "O(log(N)) for each member, where N is the number of members",
  .summary = "Adds members with their positions. Creates the key when it is missing.", .key_use = "RW update")
COMMAND(geodist, "geodist", "key member1 member2 [M | KM | FT | MI]", -4, kReadonly, Routing::slot, .first_key = 1,
  .last_key = 1, .step = 1, .group = Group::geo, .since = "3.2.0", .complexity = "O(1)",
  .summary = "Returns the distance between two members.", .key_use = "RO access")
COMMAND(geohash, "geohash", "key [member [member ...]]", -2, kReadonly | kLongRunning, Routing::slot, .first_key = 1,
  .last_key = 1, .step = 1, .group = Group::geo, .since = "3.2.0", .complexity = "O(1) for each member",
  .summary = "Returns the positions of members as geohash strings.", .key_use = "RO access")
COMMAND(geopos, "geopos", "key [member [member ...]]", -2, kReadonly | kLongRunning, Routing::slot, .first_key = 1,
  .last_key = 1, .step = 1, .group = Group::geo, .since = "3.2.0", .complexity = "O(1) for each member",
  .summary = "Returns the longitude and latitude of members.", .key_use = "RO access")
COMMAND(georadius, "georadius",
  "key longitude latitude radius <M | KM | FT | MI> [WITHCOORD] [WITHDIST] [WITHHASH] [COUNT count [ANY]] [ASC | DESC] "
    "[STORE key] [STOREDIST key]", -6, kWrite | kDenyOom | kMovableKeys | kLongRunning, Routing::slot, .first_key = 1,
  .last_key = 1, .step = 1, .search = {Search::store, 6}, .group = Group::geo, .since = "3.2.0",
  .complexity = "O(N+log(M)) where N is the number of members near the circle and M that of all",
  .summary = "Returns or stores the members within a distance of a point.",
  .key_use = "RO access; OW update; OW update", .deprecated = "6.2.0 GEOSEARCH and GEOSEARCHSTORE with BYRADIUS")
COMMAND(georadius_ro, "georadius_ro",
  "key longitude latitude radius <M | KM | FT | MI> [WITHCOORD] [WITHDIST] [WITHHASH] [COUNT count [ANY]] [ASC | DESC]",
  -6, kReadonly | kLongRunning, Routing::slot, .first_key = 1, .last_key = 1, .step = 1, .group = Group::geo,
  .since = "3.2.10", .complexity = "O(N+log(M)) where N is the number of members near the circle and M that of all",
  .summary = "Returns the members within a distance of a point.", .key_use = "RO access",
  .deprecated = "6.2.0 GEOSEARCH with BYRADIUS")
COMMAND(georadiusbymember, "georadiusbymember",
  "key member radius <M | KM | FT | MI> [WITHCOORD] [WITHDIST] [WITHHASH] [COUNT count [ANY]] [ASC | DESC] [STORE key] "
    "[STOREDIST key]", -5, kWrite | kDenyOom | kMovableKeys | kLongRunning, Routing::slot, .first_key = 1,
  .last_key = 1, .step = 1, .search = {Search::store, 5}, .group = Group::geo, .since = "3.2.0",
  .complexity = "O(N+log(M)) where N is the number of members near the circle and M that of all",
  .summary = "Returns or stores the members within a distance of a member.",
  .key_use = "RO access; OW update; OW update",
  .deprecated = "6.2.0 GEOSEARCH and GEOSEARCHSTORE with BYRADIUS and FROMMEMBER")
COMMAND(georadiusbymember_ro, "georadiusbymember_ro",
  "key member radius <M | KM | FT | MI> [WITHCOORD] [WITHDIST] [WITHHASH] [COUNT count [ANY]] [ASC | DESC]", -5,
  kReadonly | kLongRunning, Routing::slot, .first_key = 1, .last_key = 1, .step = 1, .group = Group::geo,
  .since = "3.2.10", .complexity = "O(N+log(M)) where N is the number of members near the circle and M that of all",
  .summary = "Returns the members within a distance of a member.", .key_use = "RO access",
  .deprecated = "6.2.0 GEOSEARCH with BYRADIUS and FROMMEMBER")
COMMAND(geosearch, "geosearch",
  "key <FROMMEMBER member | FROMLONLAT longitude latitude> <BYRADIUS radius <M | KM | FT | MI> | BYBOX width height <M "
    "| KM | FT | MI>> [ASC | DESC] [COUNT count [ANY]] [WITHCOORD] [WITHDIST] [WITHHASH]", -7, kReadonly | kLongRunning,
  Routing::slot, .first_key = 1, .last_key = 1, .step = 1, .group = Group::geo, .since = "6.2.0",
  .complexity = "O(N+log(M)) where N is the number of members near the area and M that of all",
  .summary = "Returns the members within a circle or a box.", .key_use = "RO access")
COMMAND(geosearchstore, "geosearchstore",
  "destination source <FROMMEMBER member | FROMLONLAT longitude latitude> <BYRADIUS radius <M | KM | FT | MI> | BYBOX "
    "width height <M | KM | FT | MI>> [ASC | DESC] [COUNT count [ANY]] [STOREDIST]", -8,
  kWrite | kDenyOom | kLongRunning | kStoresResult, Routing::slot, .first_key = 1, .last_key = 2, .step = 1,
  .group = Group::geo, .since = "6.2.0",
  .complexity = "O(N+log(M)) where N is the number of members near the area and M that of all",
  .summary = "Stores the members within a circle or a box in another key.", .key_use = "OW update; RO access")

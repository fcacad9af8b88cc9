#include "client/find_cluster.h"

#include <fstream>

#include "base/text.h"
#include "client/own_services.h"
#include "tests/support/fixtures.h"

namespace chainring::client {
namespace {

std::string places(const std::vector<FoundCluster>& found) {
  std::string text;
  for (const FoundCluster& one : found) append_text(text, one.endpoint.host, ':', one.endpoint.port, ' ');
  return text;
}

}  // namespace

TEST_CASE("clusters_in: this host's router and coordinator, then the others, with the secrets as they can be read") {
  const TempDirectory directory;
  const auto clusters = [&] { return clusters_in(read_installation(directory.path())); };
  CHECK(clusters().empty());
  const std::string coordinators = "coordinators = [\"c1=10.0.0.1:7301\", \"c2=10.0.0.2:7301\"]\n";
  std::ofstream(directory.path() + "/node-n1.toml") << "bind = \"10.0.0.1\"\nport = 7401\n" << coordinators;
  CHECK(places(clusters()) == "10.0.0.1:7301 10.0.0.2:7301 ");
  std::ofstream(directory.path() + "/router.toml") << "bind = \"0.0.0.0\"\nport = 7400\nrequirepass = \"by file\"\n";
  std::ofstream(directory.path() + "/secrets.env") << "#CHAINRING_REQUIREPASS=old\r\nCHAINRING_PEER_SECRET=\"s s\"\r\n";
  const std::vector<FoundCluster> found = clusters();
  CHECK(places(found) == "127.0.0.1:7400 10.0.0.1:7301 10.0.0.2:7301 ");
  CHECK(found[0].endpoint.password == "by file");
  CHECK(found[0].peer_secret == "s s");
  CHECK(found[0].origin == concat("as ", directory.path(), "/router.toml says"));
  std::ofstream(directory.path() + "/secrets.env") << "CHAINRING_REQUIREPASS='by env'\n";
  CHECK(clusters()[0].endpoint.password == "by env");
}

TEST_CASE("clusters_in: secrets.env may list the hosts, and a former router's file may have their password") {
  const TempDirectory directory;
  const auto clusters = [&] { return clusters_in(read_installation(directory.path())); };
  std::ofstream(directory.path() + "/host.toml") << "hosts = [\"192.0.2.1\"]\n";
  std::ofstream(directory.path() + "/secrets.env") << "CHAINRING_HOSTS=192.0.2.9\nCHAINRING_PORT=7400\n";
  CHECK(places(clusters()) == "192.0.2.9:7400 192.0.2.9:7322 ");
  std::ofstream(directory.path() + "/node-n1.toml") << "requirepass = \"of a node\"\n";
  CHECK(clusters()[0].endpoint.password.empty());
  std::ofstream(directory.path() + "/router.toml") << "requirepass = \"of the router\"\n";
  CHECK(clusters()[0].endpoint.password == "of the router");
  CHECK(clusters()[0].origin == concat("as ", directory.path(), "/host.toml says"));
}

TEST_CASE("find_addresses: each host of a list may have a port of its own") {
  ClusterOptions options;
  options.host = "a, b:7380,::1,[::1]:7381";
  options.port = 7000;
  const Result<std::vector<FoundCluster>> addresses = find_addresses(options);
  std::string all;
  for (const FoundCluster& found : *addresses) append_text(all, found.endpoint.host, ' ', found.endpoint.port, ';');
  CHECK(all == "a 7000;b 7380;::1 7000;::1 7381;");
  options.host = "a,b:x";
  CHECK(find_addresses(options).status().message() == "--host: 'b:x' is not HOST or HOST:PORT");
}

TEST_CASE("find_cluster: the options win, and a password that is given") {
  ClusterOptions options;
  options.host = "10.0.0.9";
  options.directory = "/nowhere";
  const FoundCluster by_host = *find_cluster(options);
  CHECK(by_host.endpoint.host == "10.0.0.9");
  CHECK(by_host.endpoint.port == 7379);
  CHECK(by_host.origin.empty());
  const EnvironmentVariable password("CHAINRING_REQUIREPASS", "of the environment");
  CHECK(find_cluster(options)->endpoint.password == "of the environment");
  options.password = "given";
  CHECK(find_cluster(options)->endpoint.password == "given");
}

TEST_CASE("find_cluster: a given directory without an `up` is an error, unless a port is given", "[dir-is-binding]") {
  const TempDirectory directory;
  ClusterOptions options;
  options.directory = directory.path();
  options.directory_given = true;
  options.host = "10.0.0.9";  // with a host, nothing is connected to even if it fell back
  CHECK(contains(find_cluster(options).status().message(), "no `chainring up` runs in " + directory.path()));
  options.port = 9;
  CHECK(find_cluster(options)->endpoint.port == 9);
}

}  // namespace chainring::client

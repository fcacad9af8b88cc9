#include "server/host/own_address.h"

#include <algorithm>
#include <csignal>
#include <ctime>

#include "base/settings/loopback.h"
#include "base/settings/process_name.h"
#include "base/text.h"
#include "io/blocked_signals.h"
#include "io/net/own_addresses.h"
#include "io/real_clock.h"
#include "io/stop_signal.h"
#include "server/config/machine.h"

namespace chainring::server {
namespace {

constexpr Micros kOwnAddressWithin = 60 * kMicrosPerSecond;
constexpr timespec kBetweenAddressAttempts = {0, 250'000'000};

// Returns whether a signal has asked the process to stop. The first process of a container would ignore that signal if
// it were not blocked. REQUIRES: signals are blocked.
bool pause_unless_stopped() {
  sigset_t stops;
  sigemptyset(&stops);
  for (const int number : {SIGINT, SIGTERM, io::kStopSignal}) sigaddset(&stops, number);
  return ::sigtimedwait(&stops, nullptr, &kBetweenAddressAttempts) > 0;
}

Result<OwnAddress> wait_for_own_address(const Settings& settings, Log& log) {
  const io::BlockedSignals blocked;
  const Micros until = io::read_mono() + kOwnAddressWithin;
  for (bool is_first = true;; is_first = false) {
    Result<OwnAddress> own = choose_own_address(settings, read_machine_network());
    if (own || own.status().code() != ErrorCode::unavailable || io::read_mono() >= until) return own;
    if (is_first) log.warning(concat(own.status().message(), "; trying again for up to a minute"));
    if (pause_unless_stopped()) return own;
  }
}

}  // namespace

MachineNetwork read_machine_network() {
  const auto look_up = [](const std::string& host) -> std::optional<std::string> {
    const Result<io::SocketAddress> found = io::look_up_host(host);
    return found ? std::optional(io::host_text(*found)) : std::nullopt;
  };
  const auto source_address = [](const Address& destination) -> std::optional<std::string> {
    const std::optional<io::SocketAddress> address = io::numeric_address(destination);
    return address ? io::source_address(*address) : std::nullopt;
  };
  return {io::own_addresses(), own_host_name(), look_up, source_address, io::addresses_of};
}

bool lacks_announced_host(const Settings& settings) {
  return is_wildcard_host(settings.text(Setting::bind)) && settings.text(Setting::announce_host).empty();
}

Result<OwnAddress> choose_own_address(const Settings& settings, const MachineNetwork& network) {
  const std::vector<Settings::NamedAddress> coordinators = settings.addresses(Setting::coordinators);
  for (const Settings::NamedAddress& one : coordinators) {
    const bool is_self = settings.role() == kCoordinatorRole && one.name == settings.text(Setting::name);
    if (is_self && is_ip_address(one.host)) return OwnAddress{one.host, "the setting coordinators lists it"};
  }
  const bool has_ipv6 = settings.text(Setting::bind) == "::";
  std::vector<std::string> own = network.addresses;
  std::erase_if(own, [&](const std::string& host) { return !has_ipv6 && host.find(':') != std::string::npos; });
  if (own.size() == 1) return OwnAddress{own.front(), "it is the only address of this machine"};
  const auto is_own = [&](const std::optional<std::string>& host) { return std::ranges::count(own, host) > 0; };
  bool may_change = false;
  for (const Settings::NamedAddress& one : coordinators) {
    const std::optional<std::string> host = network.look_up(one.host);
    const std::optional<std::string> source = host ? network.source_address({*host, one.port}) : std::nullopt;
    if (source && is_own(source)) return OwnAddress{*source, concat("this machine reaches ", one.host, " from it")};
    may_change = may_change || !source;
  }
  if (const auto named = own.empty() ? std::nullopt : network.look_up(network.host_name); named && is_own(named)) {
    return OwnAddress{*named, concat("the host name ", network.host_name, " stands for it")};
  }
  if (own.empty() && !may_change)
    return OwnAddress{has_ipv6 ? "::1" : "127.0.0.1", "this machine has no other address"};
  return Status(may_change ? ErrorCode::unavailable : ErrorCode::invalid_argument,
                concat("announce-host: is missing, and this machine has ",
                       own.empty() ? "no address" : concat("the addresses ", join_with(", ", own)),
                       may_change ? ", and no route to a coordinator is known" : "",
                       "; set it to the address at which the others reach this process"));
}

Status complete_announced_host(Settings& settings, Log& log) {
  if (!lacks_announced_host(settings)) return {};
  const Result<OwnAddress> own = wait_for_own_address(settings, log);
  if (!own) return own.status();
  log.info(concat("announcing the address ", own->host, ", because ", own->reason, "; announce-host overrides this"));
  return settings.set(Setting::announce_host, own->host);
}

}  // namespace chainring::server

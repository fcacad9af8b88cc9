#include <boost/json.hpp>

#include "base/text.h"
#include "client/lost_report.h"
#include "client/recovery_report.h"
#include "client/status_report.h"
#include "client/up_report.h"
#include "coordinator/report/json.h"

namespace chainring::client {

BOOST_DESCRIBE_STRUCT(UpReport, (), (host, routers, coordinators, nodes))

namespace {

namespace json = boost::json;

template <class T>
bool read_fields(const json::object& from, T& to);

// Returns false, and leaves `to` unchanged, if the value has another type. json::value_to() would reject the whole
// reply.
template <class T>
bool read_value(const json::value& from, T& to) {
  if constexpr (std::is_same_v<T, bool>) {
    if (!from.is_bool()) return false;
    to = from.get_bool();
  } else if constexpr (std::is_arithmetic_v<T>) {
    json::error_code failed;
    const T number = from.to_number<T>(failed);
    if (failed) return false;
    to = number;
  } else if constexpr (std::is_same_v<T, std::string>) {
    if (!from.is_string()) return false;
    to = std::string_view(from.get_string());
  } else if constexpr (std::is_enum_v<T>) {
    if (!from.is_string()) return false;
    to = coordinator::parse_state<T>(std::string_view(from.get_string()));
  } else if constexpr (requires { to.has_value(); }) {
    typename T::value_type value{};
    if (!read_value(from, value)) return false;
    to = std::move(value);
  } else if constexpr (requires { to.begin(); }) {
    if (!from.is_array()) return false;
    for (const json::value& item : from.get_array()) {
      if (!read_value(item, to.emplace_back())) to.pop_back();
    }
  } else {
    if (!from.is_object()) return false;
    read_fields(from.get_object(), to);
  }
  return true;
}

// Returns whether the object has any of the fields.
template <class T>
bool read_fields(const json::object& from, T& to) {
  bool found = false;
  coordinator::for_each_field(to, [&]<class Field>(std::string_view key, Field& field) {
    if constexpr (coordinator::Flattened<Field>) {
      if (typename Field::value_type part; read_fields(from, part)) field = std::move(part);
    } else if (const json::value* value = from.if_contains(key)) {
      found = read_value(*value, field) || found;
    }
  });
  return found;
}

template <class Report>
Result<Report> parse_report(std::string_view text, std::string_view what) {
  json::error_code failed;
  const json::value value = json::parse(text, failed);
  Report report;
  if (!failed && read_value(value, report)) return report;
  return Status(ErrorCode::corrupt,
                concat("the reply is not a ", what, ": ", failed ? failed.message() : "no JSON object"));
}

}  // namespace

Result<StatusReport> parse_status(std::string_view text) { return parse_report<StatusReport>(text, "status"); }

Result<LostReport> parse_lost(std::string_view text) { return parse_report<LostReport>(text, "list of lost slots"); }

Result<RecoveryReport> parse_recovery(std::string_view text) {
  return parse_report<RecoveryReport>(text, "recovery plan");
}

Result<ReshardReport> parse_reshard(std::string_view text) {
  return parse_report<ReshardReport>(text, "resharding status");
}

Result<PlanReport> parse_plan(std::string_view text) { return parse_report<PlanReport>(text, "plan"); }

Result<UpReport> parse_up(std::string_view text) { return parse_report<UpReport>(text, "description of a cluster"); }

std::string to_json(const UpReport& report) { return coordinator::json_of(report); }

}  // namespace chainring::client

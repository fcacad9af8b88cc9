#include "protocol/wire/load_messages.h"

#include "base/quantity.h"
#include "base/text.h"

namespace chainring::protocol {

std::string HotSlot::text() const {
  return concat("the busiest is slot ", slot, ", with ", busy_us / (kMicrosPerSecond / 100), " % of its time");
}

std::string Overload::text() const {
  std::string said = concat("its event loop is ", busy_percent, " % busy");
  if (waiting_clients > 0)
    append_text(said, ", with ", quantity_text(waiting_clients, "client"), " waiting for buffer memory");
  return said;
}

}  // namespace chainring::protocol

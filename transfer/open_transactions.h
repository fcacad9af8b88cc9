// The transactions over several slots that were under way when nodes wrote their files. A slot that has voted holds its
// change only as an intent record.
//
// **[import-finishes]** If one slot has the decision of a transaction, the import carries out the intent records of the
// others, as their heads would [decision-kept]. It drops all other intent records [presumed-abort].
//
// Thread-safety: none; the calls block. Memory: finish() holds the slots that it changes.
#pragma once

#include <map>
#include <set>
#include <string_view>
#include <vector>

#include "protocol/wire/transaction_messages.h"
#include "transfer/import_plan.h"

namespace chainring::transfer {

class OpenTransactions {
 public:
  // Call it for each note of the slots that are imported.
  void add_note(Slot slot, std::string_view name);
  void merge(OpenTransactions other);

  // The slots that lack the change of a committed transaction.
  [[nodiscard]] ImportSlots unfinished() const;
  // Returns a file with these slots of `from`, which have those changes.
  [[nodiscard]] Result<InputFile> finish(const InputFile& from, const ImportSlots& slots) const;

 private:
  std::set<protocol::TransactionId> committed_;
  std::map<Slot, std::vector<protocol::TransactionId>> votes_;
};

}  // namespace chainring::transfer

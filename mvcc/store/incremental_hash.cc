#include "mvcc/store/incremental_hash.h"

#include <utility>

#include "base/check.h"
#include "base/crc32c.h"

namespace kvorum::mvcc {

namespace {

// A run ends with the main revision that makes it this large. This is the size of an SST block, and
// keeps the runs' memory below 0.2 % of the rows' size.
constexpr int64_t kRunBytes = 16 << 10;
// The limits of one step.
constexpr int kStepRunsOrRows = 4096;
constexpr int64_t kStepBytes = 4 << 20;
// The limit on rereading is checked only between readers.
constexpr int kRunsPerReader = 256;

// A CRC is a polynomial modulo that of CRC-32C. Its highest bit is the coefficient of x^0.
constexpr uint32_t kPolynomialOne = uint32_t{1} << 31;
constexpr uint32_t kCastagnoli = 0x82F63B78;

uint32_t MultiplyCrcs(uint32_t left, uint32_t right) {
  uint32_t product = 0;
  for (; left != 0; left <<= 1) {
    // These bits are random, so branches on them would be mispredicted.
    product ^= (left / kPolynomialOne) * right;
    right = (right >> 1) ^ ((right & 1) * kCastagnoli);
  }
  return product;
}

// Returns x^(8 * bytes).
uint32_t CrcShift(int64_t bytes) {
  uint32_t shift = kPolynomialOne;
  for (uint32_t power = kPolynomialOne >> 8; bytes != 0; bytes /= 2) {
    if (bytes % 2 != 0) shift = MultiplyCrcs(shift, power);
    power = MultiplyCrcs(power, power);
  }
  return shift;
}

}  // namespace

IncrementalHash::IncrementalHash(KeyHashOptions options, ReadRows read_rows, HashedRuns& hashed)
    : options_(std::move(options)),
      read_rows_(std::move(read_rows)),
      hashed_(hashed),
      earlier_runs_(std::exchange(hashed.runs, {})),
      reread_bytes_left_(hashed.reread_bytes),
      crc_(KeyHasher({}).hash()) {
  CHECK(options_.keeps_any);
  CHECK(earlier_runs_.empty() || earlier_runs_.back().last <= options_.compacted);
  if (hashed_.reread_after >= hashed_.reread_until) {
    hashed_.reread_after = Revision(0);
    hashed_.reread_until = options_.compacted;
  }
}

StatusOr<bool> IncrementalHash::Step() {
  if (reader_ != nullptr) {
    RETURN_IF_ERROR(ReadSlice());
    return false;
  }
  if (next_ <= options_.revision) {
    ReuseRuns();
    return false;
  }
  if (reread_bytes_left_ > 0) hashed_.reread_after = hashed_.reread_until;
  hashed_.runs = std::move(runs_);
  return true;
}

// Consumes earlier runs until rows must be read.
void IncrementalHash::ReuseRuns() {
  for (int n = 0; n < kStepRunsOrRows; ++n) {
    if (earlier_runs_.empty()) return BeginReading();
    const Run& run = earlier_runs_.front();
    if (const int64_t kept = options_.keep.CountBetween(next_, run.last); kept > 0) {
      if (kept != run.rows || ShouldReread(run)) return BeginReading();
      Append(run);
    }
    next_ = run.last + 1;
    earlier_runs_.pop_front();
  }
}

bool IncrementalHash::ShouldReread(const Run& run) const {
  return reread_bytes_left_ > 0 && run.last > hashed_.reread_after && next_ <= hashed_.reread_until;
}

// Opens a reader for the next earlier runs that cannot be reused, or for all rows after the last.
void IncrementalHash::BeginReading() {
  const Revision first = next_;
  rereading_ = !earlier_runs_.empty() && ShouldReread(earlier_runs_.front());
  if (earlier_runs_.empty()) next_ = options_.revision + 1;
  for (int n = 0; n < kRunsPerReader && !earlier_runs_.empty(); ++n) {
    const Run& run = earlier_runs_.front();
    if (!rereading_ && options_.keep.CountBetween(next_, run.last) == run.rows) break;
    next_ = run.last + 1;
    earlier_runs_.pop_front();
  }
  if (rereading_) hashed_.reread_after = next_ - 1;
  reader_ = read_rows_(first, next_ - 1);
}

Status IncrementalHash::ReadSlice() {
  int64_t bytes = 0;
  for (int n = 0; n < kStepRunsOrRows && bytes < kStepBytes && reader_->Valid();
       ++n, reader_->Next()) {
    const RowRevision& revision = reader_->key().revision;
    const auto size = static_cast<int64_t>(reader_->key_bytes().size() + reader_->value().size());
    bytes += size;
    if (revision.main <= options_.compacted && !options_.keep.Contains(revision)) continue;
    if (open_run_bytes_ >= kRunBytes && revision.main != open_run_.last) CloseRun();
    open_run_.last = revision.main;
    ++open_run_.rows;
    open_run_.crc = Crc32c(Crc32c(open_run_.crc, reader_->key_bytes()), reader_->value());
    open_run_bytes_ += size;
  }
  if (rereading_) reread_bytes_left_ -= bytes;
  if (reader_->Valid()) return absl::OkStatus();
  RETURN_IF_ERROR(reader_->status());
  reader_.reset();
  if (open_run_.rows > 0) CloseRun();
  return absl::OkStatus();
}

void IncrementalHash::CloseRun() {
  open_run_.shift = CrcShift(std::exchange(open_run_bytes_, 0));
  Append(std::exchange(open_run_, {}));
}

void IncrementalHash::Append(const Run& run) {
  crc_ = MultiplyCrcs(crc_, run.shift) ^ run.crc;
  rows_hashed_ += run.rows;
  runs_.push_back(run);
}

}  // namespace kvorum::mvcc

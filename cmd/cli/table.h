#pragma once
// Renders tables in the style of etcdctl and etcdutl.

#include <string>
#include <vector>

namespace kvorum::cli {

using TableRow = std::vector<std::string>;

// Returns a table with borders, centered upper-case titles and right-aligned cells, except in the
// first `left_aligned_columns` columns.
// REQUIRES: each row has one cell per title, and the cells are printable UTF-8.
std::string TableText(const TableRow& titles, const std::vector<TableRow>& rows,
                      size_t left_aligned_columns = 0);

}  // namespace kvorum::cli

// Summaries of the ensemble's health that a server sends and `synod health` recognizes.
#pragma once

namespace synod {

inline constexpr char kTreeIsFullSummary[] = "Writes that add data are refused, because memory or disk space is low.";

}  // namespace synod

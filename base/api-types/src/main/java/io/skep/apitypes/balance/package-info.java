/** Rebalancing, and the previews of a node's drain or loss. */
@NullMarked
package io.skep.apitypes.balance;

import org.jspecify.annotations.NullMarked;

/** The volumes of all nodes, and the data that stacks have used. */
@NullMarked
package io.skep.apitypes.volume;

import org.jspecify.annotations.NullMarked;

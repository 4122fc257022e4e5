/** Resource usage and its history. */
@NullMarked
package io.skep.apitypes.usage;

import org.jspecify.annotations.NullMarked;

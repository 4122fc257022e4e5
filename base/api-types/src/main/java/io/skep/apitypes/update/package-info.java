/** Automatic image updates. */
@NullMarked
package io.skep.apitypes.update;

import org.jspecify.annotations.NullMarked;

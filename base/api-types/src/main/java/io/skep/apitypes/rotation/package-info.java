/** Versions of secrets and configs. */
@NullMarked
package io.skep.apitypes.rotation;

import org.jspecify.annotations.NullMarked;

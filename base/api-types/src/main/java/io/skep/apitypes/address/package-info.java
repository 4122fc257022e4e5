/** The floating address. */
@NullMarked
package io.skep.apitypes.address;

import org.jspecify.annotations.NullMarked;

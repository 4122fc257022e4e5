/** Converts the records of the API to and from JSON. */
@NullMarked
package io.skep.apitypes.json;

import org.jspecify.annotations.NullMarked;

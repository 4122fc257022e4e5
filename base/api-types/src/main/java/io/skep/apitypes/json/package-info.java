/**
 * Converts the records of the API to and from JSON.
 *
 * <p>It does so as Go would. Start with {@link JsonEncoder}, {@link JsonDecoder} and {@link JsonField}.
 */
@NullMarked
package io.skep.apitypes.json;

import org.jspecify.annotations.NullMarked;

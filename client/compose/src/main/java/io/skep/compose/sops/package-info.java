/**
 * Decrypts files that SOPS has encrypted to an age key.
 *
 * <p>Start with {@link SopsDecryptor}.
 */
@NullMarked
package io.skep.compose.sops;

import org.jspecify.annotations.NullMarked;

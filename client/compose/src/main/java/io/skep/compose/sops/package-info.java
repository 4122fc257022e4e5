/** Decrypts files that SOPS has encrypted to an age key. */
@NullMarked
package io.skep.compose.sops;

import org.jspecify.annotations.NullMarked;

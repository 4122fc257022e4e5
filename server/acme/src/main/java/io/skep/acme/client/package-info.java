/**
 * The ACME client, which runs in a child process.
 *
 * <p>Start with {@link AcmeClient}.
 */
@NullMarked
package io.skep.acme.client;

import org.jspecify.annotations.NullMarked;

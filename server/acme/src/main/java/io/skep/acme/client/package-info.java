/** The ACME client, which runs in a child process. */
@NullMarked
package io.skep.acme.client;

import org.jspecify.annotations.NullMarked;

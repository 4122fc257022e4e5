/** The HTTP client with which Skep's own programs call the Docker Engine API. */
@NullMarked
package io.skep.http;

import org.jspecify.annotations.NullMarked;

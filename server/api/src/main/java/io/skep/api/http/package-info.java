/** HTTP building blocks of the API: routing, requests, responses, JSON input and output, and error mapping. */
@NullMarked
package io.skep.api.http;

import org.jspecify.annotations.NullMarked;

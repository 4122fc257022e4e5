# Sends LINE to ADDRESS and PORT, and prints the response, or nothing if there is none.
$ip = [Net.IPAddress]::Parse($ADDRESS)
$client = New-Object Net.Sockets.TcpClient $ip.AddressFamily
$response = New-Object byte[] 1000
$length = 0
try {
  if ($client.ConnectAsync($ip, [int]$PORT).Wait(5000)) {
    $stream = $client.GetStream()
    $stream.ReadTimeout = 5000
    $request = [Text.Encoding]::UTF8.GetBytes("$LINE`n")
    $stream.Write($request, 0, $request.Length)
    do {
      $count = $stream.Read($response, $length, $response.Length - $length)
      $length += $count
    } while ($count -gt 0 -and $length -lt $response.Length)
  }
} catch {
  # What has arrived is the response.
} finally {
  $client.Close()
}
[Text.Encoding]::UTF8.GetString($response, 0, $length)

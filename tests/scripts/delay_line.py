"""A cable with a delay, for kernels without netem: delay_line.py DEVICE DEVICE MILLISECONDS.

It creates two Ethernet devices, and passes each frame from one to the other after the delay. It prints a line once
they exist, and ends with its standard input. It needs root.
"""

import fcntl
import os
import select
import struct
import sys
import time
from collections import deque

TUNSETIFF = 0x400454CA
IFF_TAP = 0x0002
IFF_NO_PI = 0x1000
FRAME_BYTES = 2048


def create_device(name: str) -> int:
    device = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", name.encode(), IFF_TAP | IFF_NO_PI))
    return device


def main() -> None:
    one, other = (create_device(name) for name in sys.argv[1:3])
    delay_s = int(sys.argv[3]) / 1000
    print("up", flush=True)
    # Each frame with the time when it is due, and the device that it leaves by.
    frames: deque[tuple[float, int, bytes]] = deque()
    while True:
        wait_s = max(frames[0][0] - time.monotonic(), 0) if frames else None
        readable, _, _ = select.select([one, other, sys.stdin.fileno()], [], [], wait_s)
        if sys.stdin.fileno() in readable:
            return
        for device in readable:
            frame = os.read(device, FRAME_BYTES)
            frames.append((time.monotonic() + delay_s, other if device == one else one, frame))
        while frames and frames[0][0] <= time.monotonic():
            _, device, frame = frames.popleft()
            os.write(device, frame)


if __name__ == "__main__":
    main()

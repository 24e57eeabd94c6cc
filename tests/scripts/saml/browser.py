"""Logs in at the SAML provider as a browser does, and prints the ticket that Campanile gives to the page.

Arguments: the address at which the login begins, user, password. REQUESTS_CA_BUNDLE names the authority.
"""

import sys
from html.parser import HTMLParser
from urllib.parse import parse_qs, urljoin, urlsplit

import requests

MAX_STEPS = 12


class Form(HTMLParser):
    """The first form of a page."""

    def __init__(self, page: str) -> None:
        super().__init__()
        self.action: str | None = None
        self.fields: dict[str, str] = {}
        self.is_open = False
        self.feed(page)

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        values = {name: value or "" for name, value in attrs}
        if tag == "form" and self.action is None:
            self.action = values.get("action", "")
            self.is_open = True
        elif tag == "input" and self.is_open and "name" in values:
            self.fields[values["name"]] = values.get("value", "")

    def handle_endtag(self, tag: str) -> None:
        if tag == "form":
            self.is_open = False


def log_in(url: str, user: str, password: str) -> str:
    browser = requests.Session()
    response = browser.get(url, allow_redirects=False)
    for _ in range(MAX_STEPS):
        if response.is_redirect:
            url = urljoin(response.url, response.headers["location"])
            result = parse_qs(urlsplit(url).fragment)
            if "campanile_error" in result:
                sys.exit(f"the login is refused: {result}")
            if "campanile_ticket" in result:
                return result["campanile_ticket"][0]
            response = browser.get(url, allow_redirects=False)
            continue
        form = Form(response.text)
        if not response.ok or form.action is None:
            break
        if "password" in form.fields:
            form.fields.update(username=user, password=password)
        response = browser.post(urljoin(response.url, form.action), form.fields, allow_redirects=False)
    sys.exit(f"the login ends at {response.url}: {response.status_code}\n{response.text}")


if __name__ == "__main__":
    print(log_in(sys.argv[1], sys.argv[2], sys.argv[3]))
